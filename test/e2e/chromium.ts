/**
 * Finds the browser for the browser tests: the system's Chromium. As root on Debian, it is installed if it is missing.
 */
import { execFile } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { findProgram, isExecutable, MissingProgramError } from '../programs.ts'

const names = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable']
const macApplications = ['Chromium', 'Google Chrome'].map(
  name => `/Applications/${name}.app/Contents/MacOS/${name}`,
)
const remedy = 'install it (Debian: sudo apt-get install chromium) or set CHROMIUM to its path'

/** The path of the first Chromium found: in `CHROMIUM`, on PATH, or among the applications of macOS. */
export function findChromium(): string | undefined {
  return findProgram(names, 'CHROMIUM') ?? macApplications.find(isExecutable)
}

/** Throws a `MissingProgramError` if there is no Chromium and none can be installed. */
export async function ensureChromium(): Promise<string> {
  const { CHROMIUM: chosen = '' } = process.env
  if (chosen !== '' && !isExecutable(chosen))
    throw new MissingProgramError(`CHROMIUM is set to ${chosen}, which is not an executable file`)
  if (findChromium() === undefined && isRootOnDebian()) await installChromium()
  const found = findChromium()
  if (found === undefined) throw new MissingProgramError(`Chromium was not found; ${remedy}`)
  return found
}

/** Ubuntu has apt-get too, but its package is only a launcher for a snap. */
function isRootOnDebian(): boolean {
  const release = '/etc/os-release'
  return process.getuid?.() === 0 && existsSync(release) && /^ID=debian$/m.test(readFileSync(release, 'utf8'))
}

async function installChromium(): Promise<void> {
  console.log('Chromium was not found: installing the Debian package')
  const options = { env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }, maxBuffer: 64 * 1024 * 1024 }
  try {
    for (const args of [['update'], ['install', '-y', '--no-install-recommends', 'chromium']])
      await promisify(execFile)('apt-get', ['-o', 'DPkg::Lock::Timeout=120', ...args], options)
  } catch (error) {
    const cause = (error as Error).message.trim().split('\n').at(-1)
    throw new MissingProgramError(`Chromium could not be installed (${cause}); ${remedy}`)
  }
}
