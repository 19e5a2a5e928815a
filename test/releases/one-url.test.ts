/** Commands with one URL during an upgrade from 0.3.0, whose nodes cannot relay. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { httpBalancer, tcpBalancer } from '../../cluster/src/admin-client/balancer.fixture.ts'
import { main } from '../processes/cluster.fixture.ts'
import { allReady, commandsAt, expectAllNodes, inside, startHidden } from '../processes/one-url.fixture.ts'
import { checkOut } from './released.ts'

test('[RT8] cluster-wide commands work through 0.3.0, and one upgraded node reaches all others', async () => {
  const source = await checkOut('686c67cb')
  onTestFinished(() => rmSync(source, { recursive: true }))
  let program = join(source, 'cluster/src/cli/main.ts')
  const { nodes, ports, secretFile } = await startHidden({
    command: () => [process.execPath, program, 'node', '--config'],
  })
  const urls = ports.map(port => `http://127.0.0.1:${port}`)
  const forwarded = commandsAt('--url', await tcpBalancer(ports.slice(2)), '--secret-file', secretFile)
  const balanced = commandsAt('--url', await httpBalancer(urls), '--secret-file', secretFile)
  for (const [at, run] of [forwarded, balanced].entries()) {
    for (const line of [
      'kv put a 1',
      `backup ${nodes.folder}/${at}.synod`,
      `token create web${at} --write kv`,
    ])
      await run(line)
  }
  expect(await forwarded('status')).toMatch(/reachable from the other nodes.*cannot relay/s)
  await expectAllNodes(balanced)

  program = main
  await nodes.stop('n3')
  nodes.start('n3', inside)
  await allReady(urls)
  for (const run of [forwarded, balanced]) {
    await expectAllNodes(run)
    await run('verify --wait 60')
  }
})
