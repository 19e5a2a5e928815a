/** A picture of a takeover, for people who do not have this page: words, messages and moments, and no keys. */
import type { PastView } from '../../../../server/history/past.view.ts'
import { coloursOf } from '../../../components/groups.tsx'
import { durationText, exactTime } from '../../../components/numbers.ts'
import { readView } from '../../../feed/index.ts'
import { outlineIn, placedLanes, scaleFor } from '../../timeline/drawing.ts'
import { paintOn, resolvedColours } from '../../timeline/paint.ts'
import { laneMarksOf, sceneOf } from '../../timeline/scene.ts'
import { closeTo, type Death } from './deaths.ts'

interface PictureData {
  readonly death: Death
  readonly past: PastView
  readonly words: string
  readonly cost: string
  /** Its name. */
  readonly cluster: string
}

interface TextStyle {
  readonly px: number
  readonly weight?: number
  readonly ink?: string
  readonly maxWidth?: number
}

/** As pages elsewhere show pictures of links. */
const size = { width: 1_200, height: 630 }
const pixels = 2
const margin = 56
const nodeWidth = 64
const groupWidth = 88
const gutter = nodeWidth + groupWidth + 20
const plot = { top: 210, height: 340 }

/** Downloads it as a PNG. Throws if nobody has recorded the moment. */
export async function savePicture(data: PictureData): Promise<void> {
  const canvas = await draw(data)
  const blob = await new Promise<Blob | null>(resolve => canvas.toBlob(resolve, 'image/png'))
  if (blob === null) throw new Error('this browser cannot export the image')
  const link = document.createElement('a')
  link.href = URL.createObjectURL(blob)
  const moment = new Date(data.death.fromMs).toISOString().slice(0, 19).replaceAll(':', '')
  link.download = `synod-takeover-${moment}.png`
  link.click()
  URL.revokeObjectURL(link.href)
}

async function draw({ death, past, words, cost, cluster }: PictureData): Promise<HTMLCanvasElement> {
  const { groups } = death
  const { from, to } = closeTo(death)
  const closeup = await readView('closeup', { from, to, groups: [...groups] })
  const canvas = document.createElement('canvas')
  Object.assign(canvas, { width: size.width * pixels, height: size.height * pixels })
  const context = canvas.getContext('2d')
  if (context === null) throw new Error('this browser does not support canvas drawing')
  const colours = resolvedColours(coloursOf(past.groups))
  const colour = colours.resolve
  const { fontFamily } = getComputedStyle(document.body)
  const setFont = (weight: number, px: number): void => {
    context.font = `${weight} ${px}px ${fontFamily}`
  }
  /** Shrinks a text that is wider than `maxWidth`. */
  const text = (words: string, x: number, y: number, style: TextStyle): void => {
    const { px, weight = 400, ink = '--ink', maxWidth = size.width - margin - x } = style
    setFont(weight, px)
    setFont(weight, px * Math.min(1, maxWidth / context.measureText(words).width))
    context.fillStyle = colour(`var(${ink})`)
    context.fillText(words, x, y)
  }
  context.scale(pixels, pixels)
  context.fillStyle = colour('var(--paper)')
  context.fillRect(0, 0, size.width, size.height)
  text(words, margin, 92, { px: 44, weight: 600 })
  text(cost, margin, 138, { px: 26, ink: '--ink2' })
  const moment = `${new Date(death.fromMs).toLocaleDateString('en-GB', { dateStyle: 'long' })}, ${exactTime(death.fromMs)}`
  text('Synod', margin, 598, { px: 20, weight: 600 })
  text(`${cluster}   ${moment}`, margin + 72, 598, { px: 20, ink: '--ink3' })

  const width = size.width - 2 * margin - gutter
  const placed = placedLanes(past, closeup, groups)
  const share = plot.height / placed.height
  const range = { fromMs: from, toMs: to }
  const { xOf } = scaleFor(outlineIn(closeup), [death.fromMs, death.toMs], range, death.fromMs, width / share)
  context.textBaseline = 'middle'
  for (const { node, y } of placed.nodes)
    text(node, margin, plot.top + y * share, { px: 24, weight: 600, maxWidth: nodeWidth })
  context.textAlign = 'right'
  for (const [lane, y] of Object.entries(placed.ys)) {
    const [, group = ''] = lane.split(' ')
    text(group, margin + gutter - 12, plot.top + y * share, {
      px: Math.min(16, 20 * share),
      maxWidth: groupWidth,
    })
  }
  context.save()
  context.translate(margin + gutter, plot.top)
  context.scale(share, share)
  context.beginPath()
  context.rect(0, -12, width / share, placed.height + 24)
  context.clip()
  const line = (fromX: number, toX: number, y: number, thickness: number, stroke: string) => {
    context.strokeStyle = stroke
    context.lineWidth = thickness
    context.beginPath()
    context.moveTo(fromX, y)
    context.lineTo(toX, y)
    context.stroke()
  }
  for (const y of Object.values(placed.ys)) line(0, width / share, y, 1, colour('var(--rule2)'))
  for (const { node, group, fromMs, toMs = to } of Object.values(past.leads)) {
    const y = placed.ys[`${node} ${group}`]
    if (y === undefined || toMs < from || fromMs > to) continue
    line(xOf(Math.max(from, fromMs)), xOf(Math.min(to, toMs)), y, 4, colours.of(group))
  }
  paintOn(context, sceneOf(laneMarksOf(closeup, placed), xOf, range), colours)
  context.restore()

  // Outside the clip region, because a marker can be at the edge of the plot.
  const marker = (atMs: number, ink: string): number => {
    const x = margin + gutter + xOf(atMs) * share
    context.fillStyle = colour(`var(${ink})`)
    context.fillRect(x - 1, plot.top - 8, 2, plot.height + 8)
    return x
  }
  const label = { px: 19, weight: 600 }
  const failedX = marker(death.fromMs, '--bad')
  text(`${death.node} failed`, failedX, plot.top - 22, { ...label, ink: '--bad', maxWidth: failedX - margin })
  context.textAlign = 'left'
  const took = `+${durationText(Math.max(0, death.toMs - death.fromMs))}`
  setFont(label.weight, label.px)
  const maxX = size.width - margin - context.measureText(took).width
  text(took, Math.min(maxX, Math.max(failedX + 8, marker(death.toMs, '--ink'))), plot.top - 22, label)
  return canvas
}
