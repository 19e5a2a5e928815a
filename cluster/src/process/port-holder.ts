/** Finds the process that holds a port, to explain why the port is in use. Only on Linux. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

export interface Holder {
  readonly pid: number
  readonly command: string
}

/** Undefined if the port is free, if the holder belongs to another user, or on other systems than Linux. */
export function portHolder(port: number): Holder | undefined {
  const inodes = listeningInodes(port)
  if (inodes.size === 0) return undefined
  for (const pid of entriesOrEmpty('/proc')) {
    if (!/^\d+$/.test(pid)) continue
    if (entriesOrEmpty(`/proc/${pid}/fd`).some(fd => inodes.has(linkOf(`/proc/${pid}/fd/${fd}`)))) {
      return { pid: Number(pid), command: commandOf(Number(pid)) }
    }
  }
  return undefined
}

/** The command line of a process, with its arguments joined by spaces. Empty if the process is gone. */
export function commandOf(pid: number): string {
  return readOrEmpty(`/proc/${pid}/cmdline`).split('\0').join(' ').trim()
}

/** The data folder of a Synod cluster, from the command line of its launcher, of a node or of the dashboard. */
export function clusterFolderIn(command: string): string | undefined {
  const [, launcher, folder] =
    /\/launcher\/main\.[jt]s (.+)$|\/main\.[jt]s (.+)\/(?:n\d+\/node\.yaml(?: --begin)?|dashboard\/dashboard\.json)$/.exec(
      command,
    ) ?? []
  return launcher ?? folder
}

/** Whether the command line belongs to a dashboard without a launcher, which `synod stop` does not stop. */
export function isStandaloneDashboard(command: string): boolean {
  const file = /\/main\.[jt]s (.+\/dashboard\/dashboard\.json)$/.exec(command)?.[1]
  if (file === undefined) return false
  try {
    return JSON.parse(readOrEmpty(file)).launcher === undefined
  } catch {
    // The folder can be deleted while the process runs.
    return false
  }
}

const listening = '0A'
/** `sl local_address rem_address st …(5 columns) inode`. The local port is hexadecimal. */
function listeningInodes(port: number): Set<string> {
  const wanted = port.toString(16).toUpperCase().padStart(4, '0')
  const inodes = new Set<string>()
  for (const table of ['tcp', 'tcp6']) {
    for (const line of readOrEmpty(`/proc/net/${table}`).split('\n').slice(1)) {
      const columns = line.trim().split(/\s+/)
      if (columns[3] === listening && columns[1]?.split(':')[1] === wanted)
        inodes.add(`socket:[${columns[9]}]`)
    }
  }
  return inodes
}

// Processes come and go, and those of other users are unreadable, so unreadable files count as missing.
export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
export function entriesOrEmpty(path: string): string[] {
  try {
    return readdirSync(path)
  } catch {
    return []
  }
}
function linkOf(path: string): string {
  try {
    return readlinkSync(path)
  } catch {
    return ''
  }
}
