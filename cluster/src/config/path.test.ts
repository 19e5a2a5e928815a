// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the tests are about unexpanded variables.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { loadClusterConfig, loadNodeConfig } from './config.ts'
import { findVariable } from './path.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-path-'))
afterAll(() => rmSync(folder, { recursive: true }))
mkdirSync(join(folder, '${OLD}'))

test.each([
  ['${BACKUP_DIR}', '${BACKUP_DIR}'],
  ['/mnt/${DIR:-/tmp}/shop', '${DIR:-/tmp}'],
  ['$HOME/data', '$HOME'],
  ['s3://backups/shop-$stage', '$stage'],
  ['$(POD_NAME).synod:8001', '$(POD_NAME)'],
  ['%APPDATA%/synod', '%APPDATA%'],
  ['/mnt/{{ .Values.dir }}', '{{ .Values.dir }}'],
  ['${OLD}/${NEW}', '${NEW}'],
])('[ND110] %s has a variable', (text, name) => {
  expect(findVariable(folder, text)?.problem).toContain(`the variable ${name},`)
})

test.each([
  '${OLD}',
  '${OLD}/new',
  '//host/c$/data',
  'us$d',
  '$5',
  'http://a/gr%C3%B6%C3%9Fe',
  '100%',
  '{a}',
])('[ND110] %s is accepted', text => expect(findVariable(folder, text)).toBeUndefined())

test('[ND110] a configuration file names the line and the setting', () => {
  const file = join(folder, 'config.yaml')
  writeFileSync(file, 'nodes: 1\nbackup:\n  folder: ${BACKUP_DIR}\n')
  expect(() => loadClusterConfig(file, {}, folder)).toThrow(':3: backup.folder: contains the variable')
  writeFileSync(file, 'cluster: a\nnode: a\ndata: $DATA\nsecretFile: s\nmembers: { a: "localhost:1" }')
  expect(() => loadNodeConfig(file, folder)).toThrow(':3: data: contains the variable $DATA')
})
