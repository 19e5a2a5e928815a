/** `app.files`: uploads and downloads. */
import { withCallSite } from '../calls/call-site.ts'
import type { Actor } from '../model/actors/definition.ts'
import { type DownloadPorts, respond } from './download.ts'
import type { StoredFile } from './model/format.ts'
import { type PutFileOptions, type UploadPorts, Uploads } from './upload.ts'

/** The type of `app.files`. Later releases may add members, so do not implement it. */
export interface Files {
  /**
   * Stores an upload for a tenant, which is the part of its owner's key before the first slash. The file is deleted unless
   * `tx.attach` gives it an owner within a day. A body of null is an empty file.
   *
   * Throws `FileRejected` if the body exceeds `maxBytes`, and the body's own error if that fails. After any error, it is
   * safe to upload again.
   */
  put(tenant: string, body: AsyncIterable<Uint8Array> | null, options: PutFileOptions): Promise<StoredFile>
  /**
   * Responds to a `GET` or `HEAD` request with a file of this actor, or with 404 if the actor has no such file. It does not
   * authorize the request. The headers keep a browser from running the file as a page or script.
   *
   * If the file is deleted during the download, or the cluster is unavailable, the body of the response fails.
   */
  respond(owner: Actor, key: string, id: string, request: Request): Promise<Response>
}

export const fileMethods = ['put', 'respond'] as const satisfies readonly (keyof Files)[]

export function fileControl(ports: UploadPorts & DownloadPorts): Files {
  const uploads = new Uploads(ports)
  return {
    put: (...args) => withCallSite(() => uploads.put(...args)),
    respond: (...args) => withCallSite(() => respond(ports, ...args)),
  }
}
