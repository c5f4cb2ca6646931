# If make didn't delete the half-written target, the next run would take it for finished.
out/both.txt: out/reversed.txt
	cat numbers.txt > $@ && ./halfway && cat $< >> $@

out/reversed.txt: numbers.txt
	mkdir -p out
	sort -rn $< > $@
