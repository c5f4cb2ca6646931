// `jobctl module types` writes the declarations of `JobD` and `jobd` for your editor.

interface Push {
  after: string;
  repository: { full_name: string };
}

export async function run(ctx: JobD.Context<{ webhook: { body: Push } }>) {
  const { after: commit, repository } = ctx.input.webhook.body;
  ctx.log(`releasing ${commit} of ${repository.full_name}`);
  // Any job or pipeline with `trigger: {event: "release:requested"}` now starts.
  await jobd.emit("release:requested", { repository: repository.full_name, commit });
}
