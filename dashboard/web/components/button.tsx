import type { ButtonHTMLAttributes, ReactNode } from 'react'

interface Props extends ButtonHTMLAttributes<HTMLButtonElement> {
  /** `main`: the one that most people want. `danger`: ends what is broken. */
  readonly kind?: 'plain' | 'main' | 'danger'
}

const looks = {
  plain: 'border-edge text-ink enabled:hover:border-ink disabled:border-rule disabled:text-ink3',
  main: 'border-ink bg-ink text-paper disabled:border-rule disabled:bg-wash disabled:text-ink3',
  danger: 'border-bad bg-bad text-paper',
} as const

/** A disabled button stays visible, and its `title` says why. */
export function Button({ kind = 'plain', className = '', ...rest }: Props): ReactNode {
  return (
    <button
      type="button"
      className={`h-[26px] rounded-control border px-2.5 font-medium whitespace-nowrap ${looks[kind]} ${className}`}
      {...rest}
    />
  )
}
