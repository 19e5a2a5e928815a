/** Draws a scene on a canvas: thousands of marks would be too many elements for a page. */
import { type Point, shapeOf } from '../../marks/arrow.tsx'
import type { ArrowMark, Scene } from './scene.ts'

export interface Colours {
  readonly of: (group: string | undefined) => string
  /** Takes a CSS colour, such as `var(--paper)`. */
  readonly resolve: (colour: string) => string
}

/** A canvas cannot use CSS variables, so they are resolved through a computed style. That is slow, hence the cache. */
export function resolvedColours(colourOf: Colours['of']): Colours {
  const known = new Map<string, string>()
  const resolve = (colour: string): string => {
    const value = known.get(colour) ?? computedColour(colour)
    known.set(colour, value)
    return value
  }
  return { of: group => resolve(colourOf(group)), resolve }
}

function computedColour(colour: string): string {
  const probe = document.createElement('span')
  probe.style.color = colour
  document.body.append(probe)
  const { color } = getComputedStyle(probe)
  probe.remove()
  return color
}

/** Above this count, arrows are thin and faint. */
const crowded = 250
const lostShare = 0.6
const diamondRadius = 6.5
const solid: readonly number[] = []
const dashed: readonly number[] = [4, 3]
const dotted: readonly number[] = [1, 3]

export function paint(canvas: HTMLCanvasElement, scene: Scene, colours: Colours): void {
  const context = canvas.getContext('2d')
  if (context === null) return
  clear(canvas, context)
  paintOn(context, scene, colours)
}

export function paintOn(context: CanvasRenderingContext2D, scene: Scene, colours: Colours): void {
  for (const { fromX, toX, y, group } of scene.blocks) {
    context.fillStyle = colours.of(group)
    context.globalAlpha = 0.45
    context.fillRect(fromX, y - 4, Math.max(1, toX - fromX), 8)
    context.globalAlpha = 1
    context.fillRect(toX - 1, y - 7, 1.75, 14)
  }
  const isCrowded = scene.arrows.length > crowded
  for (const arrow of scene.arrows) paintArrow(context, arrow, isCrowded, colours)
  context.lineWidth = 2
  context.strokeStyle = colours.resolve('var(--paper)')
  for (const { x, y, group } of scene.diamonds) {
    context.fillStyle = colours.of(group)
    trace(context, [
      { x, y: y - diamondRadius },
      { x: x + diamondRadius, y },
      { x, y: y + diamondRadius },
      { x: x - diamondRadius, y },
    ])
    context.closePath()
    context.fill()
    context.stroke()
  }
}

/** Setting a canvas's size reallocates it, even if the size is unchanged. */
function clear(canvas: HTMLCanvasElement, context: CanvasRenderingContext2D): void {
  const { clientWidth, clientHeight } = canvas
  const width = Math.round(clientWidth * devicePixelRatio)
  const height = Math.round(clientHeight * devicePixelRatio)
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
  context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0)
  context.clearRect(0, 0, clientWidth, clientHeight)
}

function paintArrow(
  context: CanvasRenderingContext2D,
  { from, to, group, message: { kind, lost, arrivedMs } }: ArrowMark,
  isCrowded: boolean,
  { of, resolve }: Colours,
): void {
  const hasArrived = arrivedMs !== undefined
  const tip = hasArrived ? to : { x: from.x + 3, y: from.y + (to.y - from.y) * lostShare }
  const shape = shapeOf(from, tip, hasArrived)
  if (shape === undefined) return
  const colour = of(group)
  const isUsual = hasArrived && kind !== 'elections'
  context.globalAlpha = kind === 'heartbeats' ? 0.4 : isCrowded && isUsual ? 0.55 : 1
  context.strokeStyle = colour
  context.fillStyle = colour
  context.lineWidth = isCrowded ? 1 : 1.5
  context.setLineDash(kind === 'elections' ? dashed : hasArrived || lost !== undefined ? solid : dotted)
  trace(context, [from, shape.base])
  context.stroke()
  context.setLineDash(solid)
  if (hasArrived) {
    trace(context, [tip, ...shape.corners])
    context.fill()
  } else if (lost !== undefined) cross(context, tip, resolve('var(--bad)'))
  context.globalAlpha = 1
}

function trace(context: CanvasRenderingContext2D, points: readonly Point[]): void {
  context.beginPath()
  for (const { x, y } of points) context.lineTo(x, y)
}

function cross(context: CanvasRenderingContext2D, { x, y }: Point, colour: string): void {
  context.strokeStyle = colour
  context.lineWidth = 2
  context.stroke(new Path2D(`M${x - 3.5} ${y - 3.5}l7 7m0-7l-7 7`))
}
