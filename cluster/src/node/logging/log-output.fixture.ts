/** Logs a line on standard output, and prints the number of lost lines on standard error. */
import { LogOutput } from './log-output.ts'

const output = new LogOutput()
output.write('a line\n')
process.stderr.write(`${output.lost} lost`)
