from wavetank.own import KubeConfig, ProfileConfig, SchedulerConfig

packing = ProfileConfig("batch", scoring_strategy="MostAllocated", disabled=("ImageLocality",))
old = ProfileConfig(release="1.20")
config = KubeConfig(schedulers=(SchedulerConfig((old,)), SchedulerConfig((packing,))))
