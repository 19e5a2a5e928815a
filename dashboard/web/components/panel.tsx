/** A part of a page that has its own data: its head and height stay, and only the body changes with its state. */
import { type ReactNode, useEffect, useState } from 'react'
import { Sign } from './sign.tsx'

interface HeadProps {
  readonly title: ReactNode
  /** At the right: a link, a unit. */
  readonly aside?: ReactNode
}

export function Head({ title, aside }: HeadProps): ReactNode {
  return (
    <div className="flex items-baseline justify-between border-rule2 border-b pb-1.5">
      <h2 className="font-semibold">{title}</h2>
      <span className="text-ink2">{aside}</span>
    </div>
  )
}

/** One row of a `dl`. */
export function Fact({ name, children }: { readonly name: string; readonly children: ReactNode }): ReactNode {
  return (
    <div className="grid grid-cols-1 gap-x-4 border-rule border-t py-2 min-[600px]:grid-cols-[120px_minmax(0,1fr)]">
      <dt className="text-ink2">{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}

/** Nothing is there: as good news where it is. `children`: one action that would fill it. */
export function Empty({
  title,
  children,
}: {
  readonly title: string
  readonly children?: ReactNode
}): ReactNode {
  return (
    <div className="py-3">
      <p>{title}</p>
      <div className="mt-1 text-ink3">{children}</div>
    </div>
  )
}

const quickMs = 150

/** Shown only if it takes longer than a moment. `reading`: what is being read. */
export function Loading({
  reading,
  lines = 4,
}: {
  readonly reading: string
  readonly lines?: number
}): ReactNode {
  const [isLong, setLong] = useState(false)
  useEffect(() => {
    const timer = setTimeout(() => setLong(true), quickMs)
    return () => clearTimeout(timer)
  }, [])
  if (!isLong) return null
  return (
    <div role="status">
      {Array.from({ length: lines }, (_, line) => line).map(line => (
        <div key={line} className="h-[26px] border-rule border-b" />
      ))}
      <p className="mt-2 text-ink3">{reading}</p>
    </div>
  )
}

interface ProblemProps {
  readonly title: string
  /** When it is tried again, or another way. */
  readonly children?: ReactNode
}

export function Problem({ title, children }: ProblemProps): ReactNode {
  return (
    <div className="py-3" role="alert">
      <p className="flex items-center gap-2 text-bad">
        <Sign level="bad" />
        {title}
      </p>
      <div className="mt-1 text-ink2">{children}</div>
    </div>
  )
}

/** Why something cannot be done here. */
export function Unavailable({ title }: { readonly title: string }): ReactNode {
  return <p className="py-3 text-ink2">{title}</p>
}
