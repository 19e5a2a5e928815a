/** A folder as one small file. The stores of nodes are mostly zeros and repetitions, so a large window pays. */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'

const run = promisify(execFile)
const params = {
  [constants.BROTLI_PARAM_LARGE_WINDOW]: 1,
  [constants.BROTLI_PARAM_LGWIN]: 27,
}

export async function pack(folder: string, file: string): Promise<void> {
  const archive = `${file}.tar`
  await run('tar', ['-cf', archive, '--owner=0', '--group=0', '--numeric-owner', '-C', folder, '.'])
  writeFileSync(file, brotliCompressSync(readFileSync(archive), { params }))
  rmSync(archive)
}

/** The caller removes the folder. */
export async function unpack(file: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-released-'))
  const archive = `${folder}.tar`
  const params = { [constants.BROTLI_DECODER_PARAM_LARGE_WINDOW]: 1 }
  writeFileSync(archive, brotliDecompressSync(readFileSync(file), { params }))
  await run('tar', ['-xf', archive, '-C', folder])
  rmSync(archive)
  return folder
}
