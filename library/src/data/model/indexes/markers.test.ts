import { expect, expectTypeOf, test } from 'vitest'
import { indexId } from '../../groups/remote/protocol.ts'
import { type Actor, actor, type IndexFunctions, type ValueOf } from '../actors/definition.ts'
import { rowKey } from '../actors/keys.ts'
import { encode } from './encoding.ts'
import { identityOf } from './identity.ts'
import { positionsIn } from './index-values.ts'
import { each, unique, uniqueIndexesOf } from './markers.ts'

const state = () => ({ slug: 's', tags: ['a'], createdAt: new Date(0) })
type State = ReturnType<typeof state>
const articlesWith = (index: IndexFunctions<State>): Actor =>
  actor({ type: 'articles', state, index }) as Actor
const slug = (article: State): string => article.slug

test('[OQ30] unique keeps the identity of an index, and marks only that index', () => {
  const [Plain, Marked] = [articlesWith({ slug }), articlesWith({ slug: unique(slug), other: slug })]
  expect([uniqueIndexesOf(Plain), uniqueIndexesOf(Marked)]).toEqual([[], ['slug']])
  expect(identityOf(Marked, 'slug').key).toBe(identityOf(Plain, 'slug').key)
  expect(indexId(Marked, 'slug')).toEqual(indexId(Plain, 'slug'))
  expect(() => unique(7 as never)).toThrow('unique needs fields or an index function')
})

test('[OQ30, OQ8] a marked function gets the key only if it requires it', () => {
  const Article = articlesWith({
    defaulted: unique((_: State, suffix = 'default') => suffix),
    keyed: unique((_: State, key) => key),
  })
  const change = { row: rowKey('articles', 'k'), kept: { state: {} } }
  expect(positionsIn(Article, 'defaulted', change)).toEqual([`${encode('default')}k`])
  expect(positionsIn(Article, 'keyed', change)).toEqual([`${encode('k')}k`])
})

test('[OQ30] the markers combine, and infer the state and the value', () => {
  const Article = actor({
    type: 'articles',
    state: () => ({ slug: '', tags: [] as string[], createdAt: new Date(0) }),
    index: {
      slug: unique(article => article.slug || undefined),
      pair: unique((article, key) => [key, article.createdAt]),
      tag: each(article => article.tags.map(tag => [tag, article.createdAt])),
      alias: unique(each(article => article.tags)),
    },
  })
  expect(uniqueIndexesOf(Article)).toEqual(['slug', 'pair', 'alias'])
  expectTypeOf<ValueOf<typeof Article, 'slug'>>().toEqualTypeOf<string>()
  expectTypeOf<ValueOf<typeof Article, 'pair'>>().toEqualTypeOf<[string, Date]>()
  expectTypeOf<ValueOf<typeof Article, 'tag'>>().toEqualTypeOf<[string, Date]>()
  expectTypeOf<ValueOf<typeof Article, 'alias'>>().toEqualTypeOf<string>()
})
