import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { changedFiles, stagesConcerning } from './changes.ts'
import { planOf } from './plan.ts'

function planned(line: string, clone?: string) {
  const { suite, stages } = planOf(line.split(' ').filter(Boolean), clone)
  return `${suite}: ${stages.map(({ name }) => name).join(' ')}`
}

test.each([
  ['', 'quick: lint types unit simulation contract processes browser'],
  ['rest', 'rest: unit simulation contract processes releases browser'],
  ['ci browser processes', 'ci: processes browser'],
  ['unit', 'all: unit'],
  ['all processes processes-2', 'all: processes-1 processes-2 processes-3'],
  ['operators-2', 'all: operators-2'],
])('"pnpm test %s" runs %s', (line, expected) => {
  expect(planned(line)).toBe(expected)
})

test.each([
  ['ci all', 'choose either ci or all'],
  ['units', 'unknown stage: units'],
  ['ci chaos', 'use: pnpm test all chaos'],
  ['changed main unit', 'one argument at most'],
  ['changed no-such-branch', 'cannot find the changes since no-such-branch'],
])('"pnpm test %s" is rejected', (line, message) => {
  expect(() => planned(line)).toThrow(message)
})

test.each([
  ['actors/src/paxos/acceptor.ts', 'unit simulation chaos'],
  ['actors/src/paxos/messages.ts', 'unit simulation chaos releases'],
  ['actors/src/paxos/acceptor.test.ts', 'unit'],
  ['actors/src/paxos/SPEC.md', 'unit'],
  ['library/src/data/calls/actor-calls.ts', 'unit processes contract releases'],
  ['cluster/src/client/router.ts', 'unit processes contract'],
  ['cluster/src/launcher/ports.fixture.ts', undefined],
  ['cluster/src/backup/restore.ts', 'unit processes operators releases'],
  ['dashboard/web/main.tsx', 'unit browser'],
  ['docs/how-to/jobs.md', 'unit processes'],
  ['cluster/package.json', 'unit releases packages'],
  ['test/processes/stories.test.ts', 'chaos'],
  ['test/processes/cluster.fixture.ts', undefined],
  ['pnpm-lock.yaml', undefined],
])('%s concerns: %s', (file, stages) => {
  expect(stagesConcerning(file)?.join(' ')).toBe(stages)
})

test('every kind of change since the merge base counts, and an unknown path selects everything', () => {
  const clone = mkdtempSync(join(tmpdir(), 'synod-changes-'))
  onTestFinished(() => rmSync(clone, { recursive: true }))
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgSign=false']
  const git = (...args: string[]) =>
    execFileSync('git', [...settings.flatMap(setting => ['-c', setting]), ...args], {
      cwd: clone,
      stdio: 'pipe',
    })
  const write = (file: string, text = file) => {
    mkdirSync(dirname(join(clone, file)), { recursive: true })
    writeFileSync(join(clone, file), text)
  }
  const commit = (...files: string[]) => {
    for (const file of files) write(file)
    git('add', '.')
    git('commit', '--message=change')
  }
  git('init', '--initial-branch=main')
  commit('deleted', 'edited', 'old-name')
  git('branch', 'feature')
  commit('only-on-main')
  git('switch', 'feature')
  expect(planned('changed', clone)).toBe('all: lint types')
  commit('dashboard/web/page.tsx')
  expect(planned('changed', clone)).toBe('all: lint types unit browser')

  git('mv', 'old-name', 'new-name')
  rmSync(join(clone, 'deleted'))
  write('edited', 'other text')
  write('new/größe 1.ts')
  expect(changedFiles(clone, 'HEAD').files).toEqual([
    'deleted',
    'edited',
    'new-name',
    'old-name',
    'new/größe 1.ts',
  ])
  expect(planned('changed HEAD', clone)).toBe(planned('all'))
})
