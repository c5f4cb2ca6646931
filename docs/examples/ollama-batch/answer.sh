# Answer each argument, or else each line of prompts.txt, and write the answers to answers.txt.
set -euo pipefail
trap 'exit 1' INT # or the script could go on, and keep half an answer
model=llama3.2

prompts=("$@")
if [ $# = 0 ]; then
  mapfile -t prompts < <(grep . prompts.txt)
fi
: "${prompts[0]:?there are no prompts}"

ollama serve > /dev/null 2>&1 &
server=$!
until ollama list > /dev/null 2>&1; do
  kill -0 $server # fails the job if the server has exited
  sleep 1
done
ollama pull $model

: > answers.txt
number=0
for prompt in "${prompts[@]}"; do
  number=$((number + 1))
  # The checkpoint outlives an interruption. An answer gets its name only when it is complete.
  answer=$JOBD_CHECKPOINT/$(sha256sum <<< "$number $model $prompt" | cut -c 1-32)
  if [ ! -e "$answer" ]; then
    ollama run --nowordwrap $model -- "$prompt" < /dev/null > "$answer.part"
    mv "$answer.part" "$answer"
    printf '::report {"done": %d, "total": %d}\n' $number ${#prompts[@]} # for `jobctl ps`
  fi
  printf '## %s\n\n' "$prompt" | cat - "$answer" >> answers.txt
done
kill $server
