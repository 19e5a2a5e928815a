import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { loadClusterConfig } from '../../config/config.ts'
import { nodeYaml } from '../node-yaml.ts'
import { nodeFolder, settleLayout, usualPort } from './data-folder.ts'
import { savedSettings, saveSettings } from './saved-settings.ts'

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-test-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const load = (file?: string, flags = {}) =>
  loadClusterConfig(file, { data: folder, ...flags }, folder, usualPort, savedSettings)

/** Leaves what a launcher of any release leaves. */
function start(settings: object) {
  writeFileSync(join(folder, 'token'), '0123456789abcdef')
  writeFileSync(join(folder, 'cluster.yaml'), JSON.stringify(settings))
  const config = load('cluster.yaml')
  const yaml = nodeYaml(config, settleLayout(folder, config), 'n2', {
    secretFile: 'secret',
    statusPage: undefined,
  })
  writeFileSync(join(nodeFolder(folder, 'n2'), 'node.yaml'), yaml)
  writeFileSync(join(nodeFolder(folder, 'dashboard'), 'dashboard.json'), JSON.stringify(config))
  return config
}

const settings = {
  host: '::1',
  access: { tokenFile: 'token', hosts: ['shop.example.org'] },
  backup: { folder: 'backups', keep: 3 },
  deadlineMs: 500,
  idempotency: { retentionMs: 5000 },
  recordValues: false,
  limits: { requests: 7 },
  otlpPort: 4318,
  otlpBodyMiB: 2,
  otlp: 'http://127.0.0.1:1',
  jaeger: 'http://127.0.0.1:2',
}

test('a start without a file keeps and names the settings, also after the data is deleted', () => {
  const expected = { ...start(settings), advice: expect.stringMatching(/access\.tokenFile.*backup/) }
  expect(load()).toEqual(expected)
  saveSettings(folder)
  for (const name of ['n2', 'dashboard']) rmSync(join(folder, name), { recursive: true })
  expect(load()).toEqual(expected)
})

test('a flag overrides one setting, and a file all of them', () => {
  start({ ...settings, faults: true })
  saveSettings(folder)
  expect(load(undefined, { otlpPort: 5 })).toMatchObject({ otlpPort: 5, deadlineMs: 500, faults: false })
  const defaults = start({})
  expect(defaults.tokenFile).toBeUndefined()
  expect(load()).toEqual(defaults)
})

test('settings that cannot be kept stop the start', () => {
  start(settings)
  rmSync(join(folder, 'token'))
  expect(load).toThrow(/last start.*access\.tokenFile.*no such file/)
  writeFileSync(join(folder, 'n2', 'node.yaml'), '')
  expect(load).toThrow('start with --config')
})
