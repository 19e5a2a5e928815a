/** The ways to deploy an application, and the pairwise selection of them. */

export const dimensions = {
  caller: ['member', 'client'],
  token: ['operator', 'scoped'],
  layout: ['single', 'partitioned'],
  workers: ['member', 'client'],
  /** `mixed`: only the process of the callers is bundled. */
  build: ['sources', 'bundle', 'mixed'],
} as const

export type Variant = { readonly [Name in keyof typeof dimensions]: (typeof dimensions)[Name][number] }

export const allVariants = Object.entries(dimensions).reduce<readonly object[]>(
  (partial, [name, values]) => partial.flatMap(rest => values.map(value => ({ ...rest, [name]: value }))),
  [{}],
) as readonly Variant[]

/** As the manual recommends it for a web application. Tokens and bundling matter most here, so CI always has it. */
export const webVariant: Variant = {
  caller: 'client',
  token: 'scoped',
  layout: 'single',
  workers: 'member',
  build: 'mixed',
}

export function nameOf(variant: Variant): string {
  return settingsOf(variant).join(' ')
}

/** A smallest set of variants that includes `webVariant`, and has each pair of settings. */
export function pairwiseVariants(): readonly Variant[] {
  const candidates = allVariants.map(variant => ({ variant, pairs: pairsOf(variant) }))
  const given = pairsOf(webVariant)
  const cover = (missing: readonly string[], count: number): readonly Variant[] | undefined => {
    const [first] = missing
    if (first === undefined) return []
    if (missing.length > count * given.size) return undefined
    for (const { variant, pairs } of candidates.filter(({ pairs }) => pairs.has(first))) {
      const remaining = missing.filter(pair => !pairs.has(pair))
      const others = cover(remaining, count - 1)
      if (others !== undefined) return [variant, ...others]
    }
    return undefined
  }
  const missing = [...new Set(candidates.flatMap(({ pairs }) => [...pairs]))].filter(pair => !given.has(pair))
  for (let count = 1; ; count++) {
    const others = cover(missing, count)
    if (others !== undefined) return [webVariant, ...others]
  }
}

function settingsOf(variant: Variant): string[] {
  return Object.keys(dimensions).map(name => `${name}=${variant[name as keyof Variant]}`)
}

function pairsOf(variant: Variant): ReadonlySet<string> {
  const settings = settingsOf(variant)
  return new Set(settings.flatMap((one, at) => settings.slice(at + 1).map(other => `${one} ${other}`)))
}
