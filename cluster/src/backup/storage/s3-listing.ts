/** Lists a prefix of a bucket as a folder (../SPEC.md, BU131 and BU133). */
import type { S3Requests } from './s3-requests.ts'
import type { FileEntry, Listing } from './storage.ts'

interface Query {
  readonly folder: string
  readonly prefix: string
  readonly after: string
}

export async function listFolder(requests: S3Requests, query: Query): Promise<Listing> {
  const files: FileEntry[] = []
  const folders: string[] = []
  for await (const page of pages(requests, query, { Delimiter: '/' })) {
    files.push(...page.files)
    folders.push(...page.folders)
  }
  const names = new Set(files.map(({ name }) => name))
  const orphans = folders.filter(name => name.endsWith('.log') && !names.has(name.replace(/\.log$/, '')))
  const empty = await emptyFolders(requests, query, orphans)
  return { files, folders: folders.filter(name => !empty.has(name)) }
}

/**
 * [BU133] A versioned bucket may list a folder whose objects all have delete markers. Retention leaves one for each
 * backup, so a request per folder would get slower every day. Asking for the next object skips all empty folders before it.
 */
async function emptyFolders(
  requests: S3Requests,
  query: Query,
  folders: readonly string[],
): Promise<ReadonlySet<string>> {
  const empty = new Set<string>()
  let next: string | undefined = ''
  for (const start of folders.map(name => `${name}/`).sort(compareKeys)) {
    if (next !== undefined && compareKeys(next, start) <= 0)
      next = await firstObject(requests, { ...query, after: start })
    if (!next?.startsWith(start)) empty.add(start.slice(0, -1))
  }
  return empty
}

export async function firstObject(
  requests: S3Requests,
  query: Query,
  pageKeys = 100,
): Promise<string | undefined> {
  // A page that covers only delete markers is empty, although more pages follow.
  for await (const { files } of pages(requests, query, { MaxKeys: pageKeys })) {
    if (files[0] !== undefined) return files[0].name
  }
  return undefined
}

async function* pages(
  requests: S3Requests,
  { folder, prefix, after }: Query,
  settings: { readonly Delimiter?: '/'; readonly MaxKeys?: number },
): AsyncGenerator<Listing> {
  // The server also returns the folder named `after`, because the keys in it are greater.
  const isWanted = (name: string): boolean => after === '' || compareKeys(name, after) > 0
  // MinIO rejects a start that is outside the prefix.
  const hasStart = after !== '' && after.startsWith(prefix)
  let token: string | undefined
  do {
    const page = await requests.run('list', `${folder}/`, 0, async (s3, { Bucket, Key }, options) => {
      const start =
        token === undefined && hasStart ? { StartAfter: Key + after } : { ContinuationToken: token }
      const result = await s3.listObjectsV2({ Bucket, Prefix: Key + prefix, ...start, ...settings }, options)
      // The SDK reads any page with status 200 as an empty listing.
      if (result.IsTruncated === undefined || (result.IsTruncated && !result.NextContinuationToken))
        throw new Error('the response is not an S3 listing')
      return { ...result, nameOffset: Key.length }
    })
    const files = (page.Contents ?? []).map(({ Key = '', Size = 0, LastModified }) => ({
      name: Key.slice(page.nameOffset),
      size: Size,
      mtimeMs: LastModified?.getTime() ?? 0,
    }))
    const folders = (page.CommonPrefixes ?? []).map(({ Prefix = '' }) => Prefix.slice(page.nameOffset, -1))
    yield { files: files.filter(({ name }) => isWanted(name)), folders: folders.filter(isWanted) }
    token = page.IsTruncated ? page.NextContinuationToken : undefined
  } while (token !== undefined)
}

/** S3 orders keys by their UTF-8 bytes. */
function compareKeys(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b))
}
