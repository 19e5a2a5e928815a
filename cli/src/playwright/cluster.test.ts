import { tmpdir } from 'node:os'
import { expect, test } from 'vitest'
import { startCluster } from './cluster.ts'

test.for([['--data', '.synod'], ['--data=.synod']])('a test cannot name its data folder: %j', args => {
  const launch = { program: 'missing.js', args, cwd: tmpdir(), env: {} }
  expect(() => startCluster(launch)).toThrow('startArgs cannot contain --data')
})
