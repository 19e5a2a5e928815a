/** `start` and the backups of production. */
import { existsSync, globSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startS3Server } from '../../cluster/src/backup/storage/s3-server.fixture.ts'
import { Project } from './launched-app.fixture.ts'

const url = 's3://backups/my-app'
const production = {
  restore: url,
  backup: { folder: url, momentsMs: 1000, leaseMs: 10_000, handover: true, encryption: false },
}

const refused = { code: 2, stderr: expect.stringContaining('--real-backups') }

function whenFound(cwd: string, pattern: string): Promise<void> {
  return expect.poll(() => globSync(pattern, { cwd })).not.toEqual([])
}

test('a program with the options of production uses its bucket only with --real-backups', async () => {
  const s3 = await startS3Server()
  const options = `...${JSON.stringify(production)}`
  const project = await Project.create({
    options: `server, ...optionsFromEnvironment(), ${options}`,
    last: `await app.backup('${url}/latest.synod')
      await join({ actors: [], data: 'further', ${options} })`,
  })
  await project.run('--nodes', '1')
  expect(await project.visit()).toMatchObject({ count: 1 })
  for (const pattern of ['app-*.synod', 'manual.latest.synod', '*/app-*.synod'])
    await whenFound(join(project.data, 'backups'), pattern)
  await project.cli('stop')
  expect(s3.requests).toEqual([])
  expect(project.output('n1')).toMatch(/restore is ignored.*instead of s3:.*--real-backups/s)

  project.write({ options: `server, ${options}, ...optionsFromEnvironment()` })
  await project.run('--nodes', '1', '--fresh', '--real-backups')
  await expect.poll(() => [...s3.objects.keys()]).toContainEqual(expect.stringMatching(/\.synod$/))
  await project.cli('stop')
  expect(await project.start()).toMatchObject(refused)
})

test('a standalone cluster needs --real-backups once for its configured location', async () => {
  const project = await Project.create()
  const settings = { nodes: 1, shop: false, backup: { folder: 'share' } }
  writeFileSync(join(project.folder, 'cluster.yaml'), JSON.stringify(settings))
  const start = async (...flags: string[]): Promise<string> => {
    await project.cli('stop')
    const { code, stderr } = await project.start('--config', 'cluster.yaml', ...flags)
    expect(code, stderr).toBe(0)
    return stderr
  }
  expect(await start()).toContain('--real-backups')
  await whenFound(project.data, 'backups/*.synod')
  expect(existsSync(join(project.folder, 'share'))).toBe(false)
  await start('--real-backups')
  await whenFound(project.folder, 'share/*.synod')
  expect(await start()).not.toContain('--real-backups')

  await project.cli('stop')
  const moved = { ...settings, backup: { folder: 'moved' } }
  writeFileSync(join(project.folder, 'cluster.yaml'), JSON.stringify(moved))
  expect(await project.start('--config', 'cluster.yaml')).toMatchObject(refused)
})

test('[BU140] a standalone cluster without a name does not start empty beside its backups', async () => {
  const project = await Project.create()
  const settings = { nodes: 1, shop: false, backup: { folder: 'share' } }
  writeFileSync(join(project.folder, 'cluster.yaml'), JSON.stringify(settings))
  const start = (...flags: string[]) => project.start('--config', 'cluster.yaml', '--real-backups', ...flags)
  expect(await start()).toMatchObject({ code: 0 })
  await whenFound(project.folder, 'share/*.synod')
  await project.cli('stop')
  rmSync(project.data, { recursive: true })
  expect(await start()).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no new cluster was created'),
  })
  expect(await start('--fresh')).toMatchObject({ code: 0 })
})

test('[BU140] a start whose members have all lost their data names the backups, and --fresh starts empty', async () => {
  const project = await Project.create({
    options: "server, backup: { folder: 'share' }, ...optionsFromEnvironment()",
  })
  await project.run('--nodes', '1')
  await project.visit()
  await whenFound(project.data, 'backups/*.synod')
  await project.cli('stop')
  rmSync(join(project.data, 'n1'), { recursive: true })
  const { code, stdout } = await project.start()
  expect([code, stdout]).toEqual([1, expect.stringContaining('no new cluster was created')])
  await project.cli('stop')
  await project.run('--fresh', '--nodes', '1')
  expect(await project.visit()).toMatchObject({ count: 1 })
})
