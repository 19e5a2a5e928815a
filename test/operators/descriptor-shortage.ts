/** Preloaded into a node. From one SIGUSR2 to the next, it takes every free file descriptor, as a host application might. */
import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'

const held: number[] = []
let timer: NodeJS.Timeout | undefined

function takeAll(): void {
  try {
    for (;;) held.push(openSync(devNull, 'r'))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EMFILE') throw error
  }
}

process.on('SIGUSR2', () => {
  clearInterval(timer)
  timer = timer === undefined ? setInterval(takeAll, 5) : undefined
  for (const descriptor of held.splice(0)) closeSync(descriptor)
})
