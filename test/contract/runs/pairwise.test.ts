import { pairwiseVariants } from '../matrix.ts'
import { describeContract } from '../suite.ts'

await describeContract('[DC1]', pairwiseVariants(), { withSlowCases: false })
