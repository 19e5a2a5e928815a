/** Text whose technical words say what they mean, when the pointer or the focus is on them. */
import type { ReactNode } from 'react'

const meanings = {
  group: 'A replication group stores a subset of the keys on several nodes. Its leader orders all writes.',
  ballot:
    'The number of a leadership term. Acceptors reject ballots below the highest they have promised, so a deposed leader cannot commit.',
  view: 'The number of a leadership term in Viewstamped Replication. Backups reject earlier views, so a deposed primary cannot commit.',
  slot: 'A position in the replicated log. Every replica applies the same commands in slot order.',
  fsync:
    'The system call that flushes writes to stable storage, so that acknowledged data survives a power failure.',
  chosen:
    'The leader announces that a majority has accepted the log up to a slot, which is therefore committed.',
  fullness: 'Gossip: the poll in which nodes exchange their free capacity and versions.',
} as const

/** The names of actor and message types are terms only as the whole text. */
const terms = /\b(group|ballot|view(?= \d)|slot|fsync|^chosen$|^fullness$)(s?)\b/

/** The first term of the text, with its meaning. */
export function Explained({ text }: { readonly text: string }): ReactNode {
  const found = terms.exec(text)
  if (found === null) return text
  const [word, term] = found as unknown as [string, keyof typeof meanings]
  return (
    <>
      {text.slice(0, found.index)}
      <button
        type="button"
        aria-description={meanings[term]}
        // No part of the sentence around it.
        data-meaning={meanings[term]}
        className="relative cursor-help underline decoration-dotted decoration-edge underline-offset-3 after:hidden after:absolute after:top-full after:left-0 after:z-20 after:mt-1 after:w-72 after:whitespace-normal after:rounded-node after:border after:border-ink after:bg-paper after:px-3 after:py-2 after:text-left after:font-normal after:text-body after:text-ink after:content-[attr(data-meaning)] hover:after:block focus-visible:after:block max-[730px]:after:fixed max-[730px]:after:inset-x-6 max-[730px]:after:top-auto max-[730px]:after:bottom-6 max-[730px]:after:w-auto"
      >
        {word}
      </button>
      {text.slice(found.index + word.length)}
    </>
  )
}
