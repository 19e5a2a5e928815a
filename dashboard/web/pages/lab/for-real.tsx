import type { Lesson } from '@synod/cli/lab'
import { type ReactNode, useContext } from 'react'
import { Copy } from './copy.tsx'
import { HostContext } from './findings.ts'

/** The same trouble on a running cluster. */
export function ForReal({ lesson: { stories } }: { readonly lesson: Lesson }): ReactNode {
  const { hasCluster, command } = useContext(HostContext)
  return (
    <section className="flex flex-wrap items-baseline gap-x-8 gap-y-2 pt-5">
      <h2 className="font-semibold">Run it on {hasCluster ? 'your' : 'a'} cluster</h2>
      {Object.entries(stories).map(([name, title]) =>
        hasCluster ? (
          <a key={name} href={`/faults/${name}`} className="underline">
            {title}
          </a>
        ) : (
          <span key={name} className="text-ink2">
            {title}: <Copy text={`${command} story ${name}`} />
          </span>
        ),
      )}
    </section>
  )
}
