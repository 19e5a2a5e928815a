import { english, french, russian } from 'multilingual-stemmer'
import { expect, test } from 'vitest'
import { locales } from 'zod'
import { containsAll } from '../snapshots/search.ts'
import { type Stem, termsOf } from './model/words.ts'
import { scanner } from './tickets.fixture.ts'
import { type Steps, WordIndex } from './word-index.ts'

const pacing = { pause: () => undefined }

function finish<Result>(steps: Steps<Result>): Result {
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value
}

function indexOf(texts: readonly string[], stem?: Stem) {
  const index = new WordIndex()
  for (const [at, text] of texts.entries())
    finish(
      index.add(`${at}`, { texts: [text], filterWords: [] }, { fields: { text: 1 }, ...(stem && { stem }) }),
    )
  return (query: string) =>
    finish(index.rank({ terms: termsOf(query, stem), conditions: [], limit: 1_000 })).best
}

const flagOf = (region: string) =>
  `🏴${String.fromCodePoint(...[...region].map(letter => 0xe0000 + letter.charCodeAt(0)))}\u{e007f}`

test.each<[string, string[], string[], Stem?]>([
  ['Crème BRÛLÉE', ['creme brul', 'cre\u0300me'], ['cre brulee', 'brul ', '"brul"']],
  ['Straße İstanbul ılık Łódź', ['STRASSE istanbul ILIK lodz', 'STRAẞE'], ['strase']],
  ['مُحَمَّد أحمد كتـــاب', ['محمد احمد كتاب'], ['حمد']],
  ['שָׁלוֹם בֵּית־סֵפֶר', ['שלום', 'ספר'], ['ביתספר']],
  ['O’Leary п\u02bcять', ["o'leary", "п'ять", 'oleary', 'leary', 'пять'], ['olea ']],
  ["Don't stop AC/DC", ['dont', 'don’t', 'acdc', 'dc ac', 'ac-dc', 'acd'], ['dcac']],
  ['ACDC dont', ['ac/dc', "don't"], ['ac dc']],
  ['GNU g++-12, C# and c++17', ['g++', 'g 12', 'c# ', 'c++ 17', 'g+'], ['g#', 'gnu++']],
  ['g and c', ['g+c', 'g#c'], ['g++', 'c#']],
  ['1.5 and 555-1234', ['1.5', '5551234'], ['15']],
  ['ΟΔΟΣΤΡΩΜΑ', ['οδος'], ['δοσ']],
  [
    '東京都の天気。ガラス 한국어',
    ['京', '京 天気', '東京都', 'ｶﾞﾗｽ', '한국'.normalize('NFD')],
    ['天才', 'カラス'],
  ],
  ['パスワードを変更する', ['パスワード変更', '変更パスワード'], ['パスワード削除']],
  ['请修改您的密码', ['修改密码', '密'], ['删除密码']],
  ['ฉันต้องการเปลี่ยนรหัสผ่านและดื่มน้ำ', ['รหัสผ่าน', 'เปลี่ยนน้ำ', 'เปล'], ['ลบรหัสผ่าน']],
  ['Foo™ soft\u00adware ❤️🔥', ['foo software', '🔥', '❤ foo'], ['🙂']],
  [`go🇩🇪🇸🇪 ${flagOf('gbsct')}`, ['🇩🇪', '🇸🇪 go', flagOf('gbsct')], ['🇪🇸', '🇫🇷', flagOf('gbeng')]],
  [`${'x '.repeat(999)}a🇩🇪 ${'y '.repeat(998)}AC/DC`, ['🇩🇪 acdc'], []],
  ['near or not', ['"near" OR -not*', 'NEAR(or:not', 'near\0\ud800or'], ['near AND not']],
  ['She runs e-mails', ['running she', 'emailing ', 'run'], ['runner', '~ru '], english],
  ['Новые книги', ['новая книга'], ['книжка'], russian],
  ['la sécurité', ['sécurités ', 'securite '], ['secret'], french],
  ['the end', ['the '], ['a '], word => (word.length < 4 ? '' : word)],
])('the index and the check of a hit agree on the words of text %#', async (text, matching, others, stem) => {
  const search = indexOf([text], stem)
  for (const one of [...matching, ...others]) {
    const isContained = await containsAll([text], termsOf(one, stem), pacing, stem)
    expect([isContained, search(one).length === 1], one).toEqual(Array(2).fill(matching.includes(one)))
  }
})

test.each<[string, string, string, Stem?]>([
  ['invoice 47', 'Please send invoice 47 again, because its address is wrong', 'Invoice 4700'],
  ['running', 'a long text about running and other things', 'run runs run', english],
  ['ac/dc', 'a long text about AC/DC and other bands', 'DC AC'],
  ['修改密码', '如果忘记了，请在设置页面修改密码', '密码修改'],
])('an exact match of %s is first', (query, exact, other, stem) => {
  const hits = indexOf([...Array(100).fill(other), exact], stem)(query)
  expect([hits.length, hits[0]?.key]).toEqual([101, '100'])
})

/** The translated error messages of Zod. */
function messagesIn(language: keyof typeof locales): string[] {
  const { localeError } = locales[language]()
  const issues = [
    ...['string', 'number', 'array', 'file', 'set'].flatMap(origin => [
      { code: 'too_big', origin, maximum: 47, inclusive: true },
      { code: 'too_small', origin, minimum: 4_700 },
      { code: 'invalid_type', expected: origin, input: null },
      { code: 'invalid_key', origin },
      { code: 'invalid_element', origin },
    ]),
    ...'email url emoji date time duration ipv4 cidrv6 base64 json_string e164 regex starts_with ends_with includes'
      .split(' ')
      .map(format => ({
        code: 'invalid_format',
        format,
        prefix: 'a',
        suffix: 'b',
        includes: 'c',
        pattern: 'd',
      })),
    { code: 'not_multiple_of', divisor: 5 },
    { code: 'unrecognized_keys', keys: ['a', 'b'] },
    { code: 'invalid_value', values: [1, 2] },
  ]
  return issues.map(issue => String(localeError(issue as never)))
}

test.each<[keyof typeof locales, Stem?]>([
  ['en', english],
  ['fr', french],
  ['ru', russian],
  ...(['de', 'tr', 'vi', 'ar', 'he', 'hi', 'ja', 'zhCN', 'ko', 'th', 'km'] as const).map(
    (language): [keyof typeof locales] => [language],
  ),
])('a search equals a scan of real messages: %s', async (language, stem) => {
  const texts = messagesIn(language)
  const search = indexOf(texts, stem)
  const scan = scanner(
    texts.map((text, at) => ({ key: `${at}`, texts: [[text, 1]] })),
    stem,
  )
  // The expected hits of a word come from the platform's segmenter, and so do not depend on the code under test.
  const segmenter = new Intl.Segmenter('en', { granularity: 'word' })
  const words = texts.map(text =>
    [...segmenter.segment(text)].filter(one => one.isWordLike).map(one => one.segment),
  )
  const vocabulary = [...new Set(words.flat())]
  expect(vocabulary.length).toBeGreaterThan(40)
  for (const word of vocabulary) {
    const having = words.flatMap((own, at) => (own.includes(word) ? [`${at}`] : []))
    expect(
      search(`${word} `).map(({ key }) => key),
      word,
    ).toEqual(expect.arrayContaining(having))
  }
  const phrases = words.map(own => `${own.at(-1)} ${own[0]?.slice(0, 2)}`)
  for (const query of [...vocabulary, ...phrases, ...texts.slice(0, 10)]) {
    const [hits, scores] = [search(query), scan(query)]
    expect(hits.map(({ key }) => key).sort(), query).toEqual([...scores.keys()].sort())
    expect(
      hits.filter(({ key, score }) => !(Math.abs(score - (scores.get(key) ?? 0)) < 1e-9)),
      query,
    ).toEqual([])
    for (const { key } of hits.slice(0, 2))
      expect(await containsAll([texts[Number(key)] ?? ''], termsOf(query, stem), pacing, stem), query).toBe(
        true,
      )
  }
})
