import { pairwiseVariants, webVariant } from '../matrix.ts'
import { describeContract } from '../suite.ts'

// `web.test.ts` runs the remaining variant.
const variants = pairwiseVariants().filter(variant => variant !== webVariant)

await describeContract('', variants, { withSlowCases: false })
