/** Stores more text than fits in the heap, then fills the heap with its own objects, and frees them. Prints its findings. */
import { actor, join, Refused } from '@synod/library'

const length = 1_000_000
const Text = actor({
  type: 'texts',
  state: () => ({ text: '' }),
  on: {
    write(state, { text }: { text: string }) {
      state.text = text
    },
    length: ({ text }) => text.length,
  },
})

const [data = ''] = process.argv.slice(2)
const app = await join({ actors: [Text], data })
const write = (key: number, text: string) => app.get(Text, `all/${key}`).write({ text })
const fill = (key: number) => write(key, String(key).padEnd(length, 'x'))
const refusalOf = (call: Promise<unknown>) =>
  call.then(
    () => undefined,
    (error: unknown) => (error instanceof Refused ? error.message : Promise.reject(error)),
  )

const pause = () => new Promise(done => setTimeout(done, 100))

const stored = 150
for (let key = 0; key < stored; key++) await fill(key)
const ballast: number[][] = []
let refusal: string | undefined
while (refusal === undefined) {
  ballast.push(new Array<number>(100_000).fill(0))
  await pause()
  refusal = await refusalOf(write(stored + ballast.length, 'new'))
}
const inTransaction = await refusalOf(app.transaction(tx => tx.get(Text, 'more').write({ text: 'more' })))
await write(0, 'shorter')
ballast.length = 0
while ((await refusalOf(write(stored, 'accepted again'))) !== undefined) await pause()
const left = await Promise.all([0, 1, stored].map(key => app.get(Text, `all/${key}`).length()))
console.log(JSON.stringify({ refusal, inTransaction, left }))
await app.leave()
