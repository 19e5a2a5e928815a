/** An unbounded integer in JSON: a number if it is a safe integer, and otherwise a decimal string. */
export type BigInteger = number | string

export function plus(a: BigInteger, b: BigInteger): BigInteger {
  if (typeof a === 'number' && typeof b === 'number') {
    const sum = a + b
    if (Number.isSafeInteger(sum)) return sum
  }
  return toBigInteger(BigInt(a) + BigInt(b))
}

export function toBigInteger(sum: bigint): BigInteger {
  const number = Number(sum)
  return Number.isSafeInteger(number) ? number : sum.toString()
}
