/** Finds the intervals that contain a position, in logarithmic time for each. It is a treap that is ordered by lower bounds. */
import type { Interval } from '../replica/seek.ts'

type Bounds = Pick<Interval, 'from' | 'to'>

export interface IntervalNode<Value> extends Bounds {
  readonly value: Value
  /** A parent has a higher one than its children. */
  readonly priority: number
  /** Orders the nodes with the same lower bound. */
  readonly id: number
  left: Subtree<Value>
  right: Subtree<Value>
  /** The highest upper bound in the subtree. */
  maxTo: Bounds['to']
  /** The same without the right subtree, so that a search need not load the child that it skips. */
  maxLeftTo: Bounds['to']
}

type Subtree<Value> = IntervalNode<Value> | undefined

export class IntervalTree<Value> {
  #root: Subtree<Value>
  #lastId = 0
  #priority = 1

  /** Returns the argument for `delete`. */
  add({ from, to }: Bounds, value: Value): IntervalNode<Value> {
    // A generator of its own keeps simulations repeatable.
    this.#priority = (this.#priority * 48_271) % 0x7fff_ffff
    const node: IntervalNode<Value> = {
      from,
      maxLeftTo: to,
      left: undefined,
      right: undefined,
      to,
      maxTo: to,
      value,
      priority: this.#priority | 0,
      id: ++this.#lastId,
    }
    const [before, after] = split(this.#root, node)
    this.#root = merge(merge(before, node), after)
    return node
  }

  delete(node: IntervalNode<Value>): void {
    this.#root = merge(...split(this.#root, node))
  }

  /** `visit` must not change the tree. */
  visit(position: string, visit: (value: Value) => void): void {
    search(this.#root, position, visit)
  }
}

function search<Value>(root: Subtree<Value>, position: string, visit: (value: Value) => void): void {
  for (let node = root; node !== undefined; ) {
    if (position < node.from) {
      node = node.left
      continue
    }
    if (node.maxLeftTo === undefined || position < node.maxLeftTo) {
      if (node.to === undefined || position < node.to) visit(node.value)
      search(node.left, position, visit)
    }
    node = node.right
  }
}

/** The nodes before and after `pivot`, which is in neither part. */
function split<Value>(root: Subtree<Value>, pivot: IntervalNode<Value>): [Subtree<Value>, Subtree<Value>] {
  if (root === undefined || root === pivot) return [root?.left, root?.right]
  const isBefore = root.from === pivot.from ? root.id < pivot.id : root.from < pivot.from
  const [before, after] = split(isBefore ? root.right : root.left, pivot)
  return isBefore ? [link(root, root.left, before), after] : [before, link(root, after, root.right)]
}

function merge<Value>(before: Subtree<Value>, after: Subtree<Value>): Subtree<Value> {
  if (before === undefined || after === undefined) return before ?? after
  return before.priority > after.priority
    ? link(before, before.left, merge(before.right, after))
    : link(after, merge(before, after.left), after.right)
}

function link<Value>(
  node: IntervalNode<Value>,
  left: Subtree<Value>,
  right: Subtree<Value>,
): IntervalNode<Value> {
  node.left = left
  node.right = right
  node.maxLeftTo = higherBound(node.to, left)
  node.maxTo = higherBound(node.maxLeftTo, right)
  return node
}

function higherBound(to: Bounds['to'], subtree: Subtree<unknown>): Bounds['to'] {
  if (subtree === undefined || to === undefined) return to
  return subtree.maxTo !== undefined && subtree.maxTo < to ? to : subtree.maxTo
}
