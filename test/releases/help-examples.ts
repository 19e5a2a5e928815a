/** Prints the examples in the help of each command of a release, one a line: `node help-examples.ts SOURCE`. */
import { join } from 'node:path'

interface Command {
  readonly commands: readonly Command[]
  name(): string
  configureOutput(output: { writeOut(text: string): void }): this
  outputHelp(): void
}

const [source = ''] = process.argv.slice(2)
const { program } = (await import(join(source, 'cli/src/program/program.ts'))) as {
  program(argv: readonly string[]): Command | Promise<Command>
}
for (const listed of (await program([])).commands) {
  // The program loads the help of a command only if its arguments name that command.
  const commands = (await program([listed.name()])).commands
  for (const command of commands.filter(one => one.name() === listed.name())) {
    let help = ''
    const writeOut = (text: string) => {
      help += text
    }
    command.configureOutput({ writeOut }).outputHelp()
    const [, examples = ''] = help.split('Examples:\n')
    for (const [, line] of examples.matchAll(/pnpm cluster (.*)/g)) console.log(line)
  }
}
