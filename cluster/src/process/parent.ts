/**
 * The connection to the launcher that spawned this process, if there is one. When it breaks, the launcher is gone, so
 * the node ends.
 */
export type ToLauncher =
  | { readonly type: 'listening' }
  | { readonly type: 'ready' }
  /** This process cannot start, and a restart would not help. */
  | { readonly type: 'refused'; readonly message: string; readonly takenPort?: number | undefined }
  /** This process works, but not all of it. An empty message: the trouble is over. */
  | { readonly type: 'troubled'; readonly message: string }
  /** The fault with this id is about to kill this process. */
  | { readonly type: 'crashes'; readonly fault: string }
  /** This process is about to end, for this reason. */
  | { readonly type: 'failing'; readonly message: string }

export const parent = {
  present: (): boolean => process.send !== undefined,
  tell(message: ToLauncher): void {
    // If the launcher disappears at this moment, `onLost` reports it.
    if (process.connected) process.send?.(message, undefined, undefined, () => undefined)
  },
  /** A process that listens does not end by itself. The function that it returns ends this. */
  onLost(then: () => void): () => void {
    if (process.send !== undefined) process.once('disconnect', then)
    return () => process.off('disconnect', then)
  },
}
