    try:
        client.AppsV1Api().create_namespaced_deployment(namespace, deployment)
    except client.ApiException as error:
        if error.status == 409:
            return  # we have been here before: it is all there
        raise
    client.CoreV1Api().create_namespaced_service(namespace, service)
