/**
 * One sum over the checksums of all rows in the table, kept beside the turn number. A row's own checksum cannot show
 * that its page is an older version of itself. Such pages remain after a lost write, or after a checkpoint that was
 * cut short and lost its write-ahead log. The sum reveals every row that came back, went missing or did not change
 * with the others.
 */
export class TableDigest {
  #sum = 0

  get sum(): number {
    return this.#sum
  }

  /** Starts from the digest found in the file. */
  set(sum: number): void {
    this.#sum = sum
  }

  add(crc: number): void {
    this.#sum = (this.#sum + mixed(crc)) >>> 0
  }

  take(crc: number): void {
    this.#sum = (this.#sum - mixed(crc)) >>> 0
  }
}

/**
 * Mixes the bits as at the end of MurmurHash3. CRCs are linear, so without this, two rows with the same change could
 * cancel each other out.
 */
function mixed(crc: number): number {
  let mix = crc ^ (crc >>> 16)
  mix = Math.imul(mix, 0x85ebca6b)
  mix ^= mix >>> 13
  mix = Math.imul(mix, 0xc2b2ae35)
  return mix ^ (mix >>> 16)
}
