/**
 * The first number for the requests that an actor sends to others. It differs in each life of the actor. A paused node
 * may answer a request from an earlier life much later, and that answer must match no current request. `random` is
 * uniform in [0, 1).
 */
export function firstNumber(random: number): number {
  return 1 + Math.floor(random * 2 ** 50)
}
