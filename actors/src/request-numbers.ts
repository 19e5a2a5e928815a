/** Differs at each start of an actor, so that a paused node's late response matches no current request. `random`: in [0, 1). */
export function firstRequestNumber(random: number): number {
  return 1 + Math.floor(random * 2 ** 50)
}
