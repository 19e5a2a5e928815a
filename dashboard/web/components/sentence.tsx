/** A sentence whose underlined words are choices: each filter and each fault is one. */
import { Select } from '@base-ui/react/select'
import type { ReactNode } from 'react'

/** `children`: plain words, `Choice` and `Field`. */
export function Sentence({ children }: { readonly children: ReactNode }): ReactNode {
  return <p className="text-sentence">{children}</p>
}

const underlined =
  'border-ink border-b-2 bg-transparent font-semibold leading-6 hover:bg-wash focus-visible:outline-2'

export interface Option<Value> {
  readonly value: Value
  readonly words: string
  /** Beside the words in the menu. */
  readonly note?: string
}

interface ChoiceProps<Value> {
  /** For screen readers, as the sentence alone does not say what is chosen. */
  readonly label: string
  readonly value: Value
  readonly options: readonly Option<Value>[]
  readonly choose: (value: Value) => void
}

/** A word that opens a menu. */
export function Choice<Value extends string | number>({
  label,
  value,
  options,
  choose,
}: ChoiceProps<Value>): ReactNode {
  const chosen = options.find(option => option.value === value)
  return (
    <Select.Root value={value} onValueChange={next => next !== null && choose(next)} modal={false}>
      <Select.Trigger aria-label={`${label}: ${chosen?.words ?? value}`} className={underlined}>
        {chosen?.words ?? value}
      </Select.Trigger>
      <Select.Portal>
        <Select.Positioner alignItemWithTrigger={false} align="start" sideOffset={4} className="z-10">
          <Select.Popup className="max-h-80 min-w-32 overflow-y-auto rounded-node border border-edge bg-paper py-1 text-body">
            {options.map(option => (
              <Select.Item
                key={option.value}
                value={option.value}
                className="flex h-[26px] cursor-default items-center gap-3 px-3 outline-none data-highlighted:bg-wash data-selected:font-semibold"
              >
                <Select.ItemText>{option.words}</Select.ItemText>
                <span className="ml-auto font-normal text-ink3">{option.note}</span>
              </Select.Item>
            ))}
          </Select.Popup>
        </Select.Positioner>
      </Select.Portal>
    </Select.Root>
  )
}

interface FieldProps {
  readonly label: string
  readonly value: string
  readonly change: (value: string) => void
  /** Why this value cannot be used. */
  readonly problem?: string | undefined
  /** Shown while the field is empty. */
  readonly hint?: string
}

/** A word that can be typed. It is as wide as its text. */
export function Field({ label, value, change, problem, hint }: FieldProps): ReactNode {
  return (
    <input
      type="text"
      aria-label={label}
      aria-invalid={problem !== undefined}
      title={problem}
      value={value}
      placeholder={hint}
      spellCheck={false}
      onChange={({ target }) => change(target.value)}
      className={`field-sizing-content min-w-6 ${underlined} ${problem === undefined ? '' : 'border-bad text-bad'}`}
    />
  )
}
