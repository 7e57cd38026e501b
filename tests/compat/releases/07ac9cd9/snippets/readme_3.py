def reconcile(view: View, key: str) -> Iterator[Request]:
    deployment = view.by_key("Deployment", key)
    if deployment is None:
        return
    owner = OwnerReference("Deployment", deployment.metadata.name, deployment.metadata.uid)
    if all(controller_of(note) != owner for note in view.list("ConfigMap")):
        metadata = ObjectMeta(generate_name="welcome-", owner_references=(owner,))
        yield Create(ConfigMap(metadata))


add_controller(controller("welcome-controller", "Deployment", reconcile, owns=("ConfigMap",)))
