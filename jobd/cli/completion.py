"""`jobctl completion`: print the script that sets up shell completion for commands and ids."""

from __future__ import annotations

from typing import Final

import click

COMPLETE_VARIABLE: Final = "_JOBCTL_COMPLETE"
SHELLS: Final = ("bash", "zsh", "fish")
# A zsh without a configuration lacks `compdef`. With -i, insecure folders cause no question.
_START_ZSH: Final = "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }"


@click.command()
@click.argument("shell", type=click.Choice(SHELLS))
@click.pass_context
def completion(ctx: click.Context, shell: str) -> None:
    """Print a shell completion script for jobctl.

    To enable completion, add the line for your shell to its startup file:

    \b
    bash   source <(jobctl completion bash)     in ~/.bashrc
    zsh    source <(jobctl completion zsh)      in ~/.zshrc
    fish   jobctl completion fish | source      in ~/.config/fish/config.fish
    """
    from click.shell_completion import get_completion_class

    of_shell = get_completion_class(shell)
    assert of_shell is not None, "SHELLS are those that click knows"
    script = of_shell(ctx.find_root().command, {}, "jobctl", COMPLETE_VARIABLE).source()
    if shell == "zsh":  # its first line has to stay first for a file in `fpath`
        script = script.replace("\n", f"\n{_START_ZSH}\n", 1)
    click.echo(script)
