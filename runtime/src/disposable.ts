/** Frees large buffers early. Dead ones trigger a full garbage collection every few megabytes. */

const disposables = new WeakSet<Uint8Array>()

/** Nothing may use the bytes afterwards. Does nothing if they are only a part of their buffer. */
export function freeBuffer({ buffer, length }: Uint8Array): void {
  if (length > 0 && length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0)
}

/** [MS53] A copy for a top-level field of a message that is sent only once. The mesh may free it after encoding. */
export function disposableCopy(bytes: Uint8Array): Uint8Array {
  return disposable(Buffer.from(bytes))
}

/** Like `disposableCopy`, for bytes that the caller no longer uses. */
export function disposable({ buffer, byteOffset, length }: Uint8Array): Uint8Array {
  // The receiver's codec would copy a plain `Uint8Array` twice.
  const view = Buffer.from(buffer, byteOffset, length)
  disposables.add(view)
  return view
}

export function freeDisposables(message: unknown): void {
  if (typeof message !== 'object' || message === null || ArrayBuffer.isView(message)) return
  for (const field of Object.values(message)) if (disposables.delete(field)) freeBuffer(field)
}
